/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 10.29.8

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var we,k,yt,Hn,K,ht,vt,wt,Ge,he,ae,xt,je,Xe,ze,In,be={},ye=[],On=/acit|ex(?:s|g|n|p|$)|rph|grid|ows|mnc|ntw|ine[ch]|zoo|^ord|itera/i,xe=Array.isArray;function X(t,e){
for(var n in e)t[n]=e[n];return t}function qe(t){t&&t.parentNode&&t.parentNode.removeChild(t)}function Dn(t,e,n){var r,s,o,i={};for(o in e)o=="key"?r=e[o]:o=="r\
ef"?s=e[o]:i[o]=e[o];if(arguments.length>2&&(i.children=arguments.length>3?we.call(arguments,2):n),typeof t=="function"&&t.defaultProps!=null)for(o in t.defaultProps)
i[o]===void 0&&(i[o]=t.defaultProps[o]);return _e(t,i,r,s,null)}function _e(t,e,n,r,s){var o={type:t,props:e,key:n,ref:r,__k:null,__:null,__b:0,__e:null,__c:null,
constructor:void 0,__v:s??++yt,__i:-1,__u:0};return s==null&&k.vnode!=null&&k.vnode(o),o}function R(t){return t.children}function ge(t,e){this.props=t,this.context=e}function Q(t,e){if(e==null)return t.__?Q(t.__,t.__i+1):null;for(var n;e<t.__k.length;e++)
if((n=t.__k[e])!=null&&n.__e!=null)return n.__e;return typeof t.type=="function"?Q(t):null}function Wn(t){if(t.__P&&t.__d){var e=t.__v,n=e.__e,r=[],s=[],o=X({},
e);o.__v=e.__v+1,k.vnode&&k.vnode(o),Ke(t.__P,o,e,t.__n,t.__P.namespaceURI,32&e.__u?[n]:null,r,n??Q(e),!!(32&e.__u),s),o.__v=e.__v,o.__.__k[o.__i]=o,$t(r,o,s),e.
__e=e.__=null,o.__e!=n&&St(o)}}function St(t){if((t=t.__)!=null&&t.__c!=null)return t.__e=t.__c.base=null,t.__k.some(function(e){if(e!=null&&e.__e!=null)return t.
__e=t.__c.base=e.__e}),St(t)}function _t(t){(!t.__d&&(t.__d=!0)&&K.push(t)&&!ve.__r++||ht!=k.debounceRendering)&&((ht=k.debounceRendering)||vt)(ve)}function ve(){
try{for(var t,e=1;K.length;)K.length>e&&K.sort(wt),t=K.shift(),e=K.length,Wn(t)}finally{K.length=ve.__r=0}}function kt(t,e,n,r,s,o,i,u,c,l,f){var m,p,d,h,_,g,b=r&&
r.__k||ye,y=e.length;for(c=Vn(n,e,b,c,y),m=0;m<y;m++)(d=n.__k[m])!=null&&(p=d.__i!=-1&&b[d.__i]||be,d.__i=m,g=Ke(t,d,p,s,o,i,u,c,l,f),h=d.__e,d.ref&&p.ref!=d.ref&&
(p.ref&&Je(p.ref,null,d),f.push(d.ref,d.__c||h,d)),_==null&&h!=null&&(_=h),4&d.__u?(c=Mt(d,c,t),p.__e&&(p.__e=null)):typeof d.type=="function"&&g!==void 0?c=g:h&&
(c=h.nextSibling),d.__u&=-7);return n.__e=_,c}function Vn(t,e,n,r,s){var o,i,u,c,l,f=n.length,m=f,p=0;for(t.__k=new Array(s),o=0;o<s;o++)(i=e[o])!=null&&typeof i!=
"boolean"&&typeof i!="function"?(typeof i=="string"||typeof i=="number"||typeof i=="bigint"||i.constructor==String?i=t.__k[o]=_e(null,i,null,null,null):xe(i)?i=
t.__k[o]=_e(R,{children:i},null,null,null):i.constructor===void 0&&i.__b>0?i=t.__k[o]=_e(i.type,i.props,i.key,i.ref?i.ref:null,i.__v):t.__k[o]=i,c=o+p,i.__=t,i.
__b=t.__b+1,u=null,(l=i.__i=Un(i,n,c,m))!=-1&&(m--,(u=n[l])&&(u.__u|=2)),u==null||u.__v==null?(l==-1&&(s>f?p--:s<f&&p++),typeof i.type!="function"&&(i.__u|=4)):
l!=c&&(l==c-1?p--:l==c+1?p++:(l>c?p--:p++,i.__u|=4))):t.__k[o]=null;if(m)for(o=0;o<f;o++)(u=n[o])!=null&&(2&u.__u)==0&&(u.__e==r&&(r=Q(u)),At(u,u));return r}function Mt(t,e,n){
var r,s;if(typeof t.type=="function"){for(r=t.__k,s=0;r&&s<r.length;s++)r[s]&&(r[s].__=t,e=Mt(r[s],e,n));return e}t.__e!=e&&(e&&t.type&&!e.parentNode&&(e=Q(t)),
e=n.insertBefore(t.__e,e||null));do e=e&&e.nextSibling;while(e!=null&&e.nodeType==8);return e}function Un(t,e,n,r){var s,o,i,u=t.key,c=t.type,l=e[n],f=l!=null&&(2&l.__u)==0;if(l===null&&u==null||f&&u==l.key&&c==l.type)return n;if(r>(f?1:0)){for(s=n-1,o=n+
1;s>=0||o<e.length;)if((l=e[i=s>=0?s--:o++])!=null&&(2&l.__u)==0&&u==l.key&&c==l.type)return i}return-1}function gt(t,e,n){e[0]=="-"?t.setProperty(e,n??""):t[e]=
n==null?"":typeof n!="number"||On.test(e)?n:n+"px"}function de(t,e,n,r,s){var o,i;e:if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof r=="str\
ing"&&(t.style.cssText=r=""),r)for(e in r)n&&e in n||gt(t.style,e,"");if(n)for(e in n)r&&n[e]==r[e]||gt(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")o=e!=(e=e.replace(
xt,"$1")),i=e.toLowerCase(),e=i in t||e=="onFocusOut"||e=="onFocusIn"?i.slice(2):e.slice(2),t.l||(t.l={}),t.l[e+o]=n,n?r?n[ae]=r[ae]:(n[ae]=je,t.addEventListener(
e,o?ze:Xe,o)):t.removeEventListener(e,o?ze:Xe,o);else{if(s=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!="width"&&
e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{t[e]=n??"";break e}catch{}
typeof n=="function"||(n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n))}}function bt(t){return function(e){if(this.l){
var n=this.l[e.type+t];if(e[he]==null)e[he]=je++;else if(e[he]<n[ae])return;return n(k.event?k.event(e):e)}}}function Ke(t,e,n,r,s,o,i,u,c,l){var f,m,p,d,h,_,g,
b,y,x,v,w,$,I,S,W,F=e.type;if(e.constructor!==void 0)return null;128&n.__u&&(c=!!(32&n.__u),o=[u=e.__e=n.__e]),(f=k.__b)&&f(e);e:if(typeof F=="function"){m=i.length;
try{if(y=e.props,x=F.prototype&&F.prototype.render,v=(f=F.contextType)&&r[f.__c],w=f?v?v.props.value:f.__:r,n.__c?b=(p=e.__c=n.__c).__=p.__E:(x?e.__c=p=new F(y,
w):(e.__c=p=new ge(y,w),p.constructor=F,p.render=Gn),v&&v.sub(p),p.state||(p.state={}),p.__n=r,d=p.__d=!0,p.__h=[],p._sb=[]),x&&p.__s==null&&(p.__s=p.state),x&&
F.getDerivedStateFromProps!=null&&(p.__s==p.state&&(p.__s=X({},p.__s)),X(p.__s,F.getDerivedStateFromProps(y,p.__s))),h=p.props,_=p.state,p.__v=e,d)x&&F.getDerivedStateFromProps==
null&&p.componentWillMount!=null&&p.componentWillMount(),x&&p.componentDidMount!=null&&p.__h.push(p.componentDidMount);else{if(x&&F.getDerivedStateFromProps==null&&
y!==h&&p.componentWillReceiveProps!=null&&p.componentWillReceiveProps(y,w),e.__v==n.__v||!p.__e&&p.shouldComponentUpdate!=null&&p.shouldComponentUpdate(y,p.__s,
w)===!1){e.__v!=n.__v&&(p.props=y,p.state=p.__s,p.__d=!1),e.__e=n.__e,e.__k=n.__k,e.__k.some(function(D){D&&(D.__=e)}),ye.push.apply(p.__h,p._sb),p._sb=[],p.__h.
length&&i.push(p),u=Q(n);break e}p.componentWillUpdate!=null&&p.componentWillUpdate(y,p.__s,w),x&&p.componentDidUpdate!=null&&p.__h.push(function(){p.componentDidUpdate(
h,_,g)})}if(p.context=w,p.props=y,p.__P=t,p.__e=!1,$=k.__r,I=0,x)p.state=p.__s,p.__d=!1,$&&$(e),f=p.render(p.props,p.state,p.context),ye.push.apply(p.__h,p._sb),
p._sb=[];else do p.__d=!1,$&&$(e),f=p.render(p.props,p.state,p.context),p.state=p.__s;while(p.__d&&++I<25);p.state=p.__s,p.getChildContext!=null&&(r=X(X({},r),p.
getChildContext())),x&&!d&&p.getSnapshotBeforeUpdate!=null&&(g=p.getSnapshotBeforeUpdate(h,_)),S=f!=null&&f.type===R&&f.key==null?Rt(f.props.children):f,u=kt(t,
xe(S)?S:[S],e,n,r,s,o,i,u,c,l),p.base=e.__e,e.__u&=-161,p.__h.length&&i.push(p),b&&(p.__E=p.__=null)}catch(D){if(i.length=m,e.__v=null,c||o!=null){if(D.then){for(e.
__u|=c?160:128;u&&u.nodeType==8&&u.nextSibling;)u=u.nextSibling;o!=null&&(o[o.indexOf(u)]=null),e.__e=u}else if(o!=null)for(W=o.length;W--;)qe(o[W])}else e.__e=
n.__e;e.__k==null&&(e.__k=n.__k||[]),D.then||Et(e),k.__e(D,e,n)}}else o==null&&e.__v==n.__v?(e.__k=n.__k,e.__e=n.__e):u=e.__e=Bn(n.__e,e,n,r,s,o,i,c,l);return(f=
k.diffed)&&f(e),128&e.__u?void 0:u}function Et(t){t&&(t.__c&&(t.__c.__e=!0),t.__k&&t.__k.some(Et))}function $t(t,e,n){for(var r=0;r<n.length;r++)Je(n[r],n[++r],
n[++r]);k.__c&&k.__c(e,t),t.some(function(s){try{t=s.__h,s.__h=[],t.some(function(o){o.call(s)})}catch(o){k.__e(o,s.__v)}})}function Rt(t){return typeof t!="obj\
ect"||t==null||t.__b>0?t:xe(t)?t.map(Rt):t.constructor!==void 0?null:X({},t)}function Bn(t,e,n,r,s,o,i,u,c){var l,f,m,p,d,h,_,g=n.props||be,b=e.props,y=e.type;if(y==
"svg"?s="http://www.w3.org/2000/svg":y=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),o!=null){for(l=0;l<o.length;l++)if((d=
o[l])&&"setAttribute"in d==!!y&&(y?d.localName==y:d.nodeType==3)){t=d,o[l]=null;break}}if(t==null){if(y==null)return document.createTextNode(b);t=document.createElementNS(
s,y,b.is&&b),u&&(k.__m&&k.__m(e,o),u=!1),o=null}if(y==null)g===b||u&&t.data==b||(t.data=b);else{if(o=y=="textarea"&&b.defaultValue!=null?null:o&&we.call(t.childNodes),
!u&&o!=null)for(g={},l=0;l<t.attributes.length;l++)g[(d=t.attributes[l]).name]=d.value;for(l in g)d=g[l],l=="dangerouslySetInnerHTML"?m=d:l=="children"||l in b||
l=="value"&&"defaultValue"in b||l=="checked"&&"defaultChecked"in b||de(t,l,null,d,s);for(l in b)d=b[l],l=="children"?p=d:l=="dangerouslySetInnerHTML"?f=d:l=="va\
lue"?h=d:l=="checked"?_=d:u&&typeof d!="function"||g[l]===d||de(t,l,d,g[l],s);if(f)u||m&&(f.__html==m.__html||f.__html==t.innerHTML)||(t.innerHTML=f.__html),e.__k=
[];else if(m&&(t.innerHTML=""),kt(e.type=="template"?t.content:t,xe(p)?p:[p],e,n,r,y=="foreignObject"?"http://www.w3.org/1999/xhtml":s,o,i,o?o[0]:n.__k&&Q(n,0),
u,c),o!=null)for(l=o.length;l--;)qe(o[l]);u&&y!="textarea"||(l="value",y=="progress"&&h==null?t.removeAttribute("value"):h!=null&&(h!==t[l]||y=="progress"&&!h||
y=="option"&&h!=g[l])&&de(t,l,h,g[l],s),l="checked",_!=null&&_!=t[l]&&de(t,l,_,g[l],s))}return t}function Je(t,e,n){try{if(typeof t=="function"){var r=typeof t.
__u=="function";r&&t.__u(),r&&e==null||(t.__u=t(e))}else t.current=e}catch(s){k.__e(s,n)}}function At(t,e,n){var r,s;if(k.unmount&&k.unmount(t),(r=t.ref)&&(r.current&&
r.current!=t.__e||Je(r,null,e)),(r=t.__c)!=null){if(r.componentWillUnmount)try{r.componentWillUnmount()}catch(o){k.__e(o,e)}r.base=r.__P=r.__n=null}if(r=t.__k)for(s=
0;s<r.length;s++)r[s]&&At(r[s],e,n||typeof t.type!="function");n||qe(t.__e),t.__c=t.__=t.__e=void 0}function Gn(t,e,n){return this.constructor(t,n)}function le(t,e,n){
var r,s,o,i;e==document&&(e=document.documentElement),k.__&&k.__(t,e),s=(r=typeof n=="function")?null:n&&n.__k||e.__k,o=[],i=[],Ke(e,t=(!r&&n||e).__k=Dn(R,null,
[t]),s||be,be,e.namespaceURI,!r&&n?[n]:s?null:e.firstChild?we.call(e.childNodes):null,o,!r&&n?n:s?s.__e:e.firstChild,r,i),$t(o,t,i),t.props.children=null}we=ye.slice,k={__e:function(t,e,n,r){for(var s,o,i;e=e.__;)if((s=e.__c)&&!s.__)try{if((o=s.constructor)&&o.getDerivedStateFromError!=null&&(s.setState(o.getDerivedStateFromError(
t)),i=s.__d),s.componentDidCatch!=null&&(s.componentDidCatch(t,r||{}),i=s.__d),i)return s.__E=s}catch(u){t=u}throw t}},yt=0,Hn=function(t){return t!=null&&t.constructor===
void 0},ge.prototype.setState=function(t,e){var n;n=this.__s!=null&&this.__s!=this.state?this.__s:this.__s=X({},this.state),typeof t=="function"&&(t=t(X({},n),this.
props)),t&&X(n,t),t!=null&&this.__v&&(e&&this._sb.push(e),_t(this))},ge.prototype.forceUpdate=function(t){this.__v&&(this.__e=!0,t&&this.__h.push(t),_t(this))},
ge.prototype.render=R,K=[],vt=typeof Promise=="function"?Promise.prototype.then.bind(Promise.resolve()):setTimeout,wt=function(t,e){return t.__v.__b-e.__v.__b},
ve.__r=0,Ge=Math.random().toString(8),he="__d"+Ge,ae="__a"+Ge,xt=/(PointerCapture)$|Capture$/i,je=0,Xe=bt(!1),ze=bt(!0),In=0;var ee,A,Ze,Lt,ke=0,Ot=[],T=k,Tt=T.__b,Ct=T.__r,Pt=T.diffed,Nt=T.__c,Ft=T.unmount,Ht=T.__;function ce(t,e){T.__h&&T.__h(A,t,ke||e),ke=0;var n=A.__H||(A.__H={__:[],
__h:[]});return t>=n.__.length&&n.__.push({}),n.__[t]}function M(t){return ke=1,Xn(Wt,t)}function Xn(t,e,n){var r=ce(ee++,2);if(r.t=t,!r.__c&&(r.__=[n?n(e):Wt(void 0,
e),function(u){var c=r.__N?r.__N[0]:r.__[0],l=r.t(c,u);c!==l&&(r.__N=[l,r.__[1]],r.__c.setState({}))}],r.__c=A,!A.__f)){var s=function(u,c,l){if(!r.__c.__H)return!0;
var f=!1,m=r.__c.props!==u;if(r.__c.__H.__.some(function(d){if(d.__N){f=!0;var h=d.__[0];d.__=d.__N,d.__N=void 0,h!==d.__[0]&&(m=!0)}}),o){var p=o.call(this,u,c,
l);return f?p||m:p}return!f||m};A.__f=!0;var o=A.shouldComponentUpdate,i=A.componentWillUpdate;A.componentWillUpdate=function(u,c,l){if(this.__e){var f=o;o=void 0,
s(u,c,l),o=f}i&&i.call(this,u,c,l)},A.shouldComponentUpdate=s}return r.__N||r.__}function B(t,e){var n=ce(ee++,3);!T.__s&&Qe(n.__H,e)&&(n.__=t,n.u=e,A.__H.__h.push(
n))}function z(t,e){var n=ce(ee++,4);!T.__s&&Qe(n.__H,e)&&(n.__=t,n.u=e,A.__h.push(n))}function G(t){return ke=5,C(function(){return{current:t}},[])}function C(t,e){var n=ce(ee++,7);return Qe(n.__H,e)&&(n.__=t(),n.__H=e,n.__h=t),n.__}function Dt(t){var e=ce(ee++,10),n=M();return e.__=t,A.componentDidCatch||(A.componentDidCatch=function(r,s){e.__&&e.__(r,s),n[1](r)}),[n[0],function(){n[1](void 0)}]}function zn(){for(var t;t=Ot.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(Se),e.__h.some(Ye),e.__h=[]}catch(n){e.__h=[],T.__e(n,t.__v)}}}T.__b=function(t){A=
null,Tt&&Tt(t)},T.__=function(t,e){t&&e.__k&&e.__k.__m&&(t.__m=e.__k.__m),Ht&&Ht(t,e)},T.__r=function(t){Ct&&Ct(t),ee=0;var e=(A=t.__c).__H;e&&(Ze===A?(e.__h=[],
A.__h=[],e.__.some(function(n){n.__N&&(n.__=n.__N),n.u=n.__N=void 0})):(e.__h.some(Se),e.__h.some(Ye),e.__h=[],ee=0)),Ze=A},T.diffed=function(t){Pt&&Pt(t);var e=t.
__c;e&&e.__H&&(e.__H.__h.length&&(Ot.push(e)!==1&&Lt===T.requestAnimationFrame||((Lt=T.requestAnimationFrame)||jn)(zn)),e.__H.__.some(function(n){n.u&&(n.__H=n.
u,n.u=void 0)})),Ze=A=null},T.__c=function(t,e){e.some(function(n){try{n.__h.some(Se),n.__h=n.__h.filter(function(r){return!r.__||Ye(r)})}catch(r){e.some(function(s){
s.__h&&(s.__h=[])}),e=[],T.__e(r,n.__v)}}),Nt&&Nt(t,e)},T.unmount=function(t){Ft&&Ft(t);var e,n=t.__c;n&&n.__H&&(n.__H.__.some(function(r){try{Se(r)}catch(s){e=
s}}),n.__H=void 0,e&&T.__e(e,n.__v))};var It=typeof requestAnimationFrame=="function";function jn(t){var e,n=function(){clearTimeout(r),It&&cancelAnimationFrame(
e),setTimeout(t)},r=setTimeout(n,35);It&&(e=requestAnimationFrame(n))}function Se(t){var e=A,n=t.__c;typeof n=="function"&&(t.__c=void 0,n()),A=e}function Ye(t){
var e=A;t.__c=t.__(),A=e}function Qe(t,e){return!t||t.length!==e.length||e.some(function(n,r){return n!==t[r]})}function Wt(t,e){return typeof e=="function"?e(t):
e}function J(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function j(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function ne(t){return typeof t=="object"&&"set"in t}function Me(t,e){return j(t)?t.map[e]?.[1]:J(t)?.[e]}function te(t){return Array.isArray(t)?t.map(
te):j(t)?{map:t.map.map(([e,n])=>[e,te(n)])}:ne(t)?{set:t.set.map(te)}:t}function Vt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function ue(t){return Vt(
t)?`.${t}`:`[${H(t,60)}]`}function Ee(t,e){return j(t)?ue(t.map[e]?.[0]??e):ne(t)?"{\u2026}":`[${e+1}]`}function N(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function E(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function H(t,e=1/0){let n="",r=(i,u,c,l,f)=>{n+=i;for(let[m,p]of u.entries()){if(n.length>e)return;m>0&&(n+=c),f(p)}n+=l},s=i=>{typeof i=="boolean"?n+=i?"TRU\
E":"FALSE":typeof i=="number"?n+=String(i):typeof i=="string"?n+=E(JSON.stringify(N(i,e))):Array.isArray(i)?r("<<",i,", ",">>",s):"set"in i?r("{",i.set,", ","}",
s):"map"in i?o(i.map):n+=E(N("model"in i?i.model:i.text,e))},o=i=>{i.length===0?n+="<<>>":i.slice(0,e).every(([u])=>Vt(u))?r("[",i,", ","]",([u,c])=>{n+=`${u} |\
-> `,s(c)}):r("(",i," @@ ",")",([u,c])=>{s(u),n+=" :> ",s(c)})};return s(t),N(n,e)}var Re=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:r})=>r===void 0?void 0:te(r))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>
e+1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.
length);for(let r of n)this.apply(r)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,r){
this.seek(e);let s=this.log.length,o=r(this.applyAll(n));return this.undo(s),o}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),r=this.starts.at(-1)??0;for(let[
s,o]of(this.steps[this.starts.length-1]?.changes??[]).entries()){let i=n;for(let d of[o[0],...o[1]]){let h=i.children.get(d)??e();i.children.set(d,h),i=h}let u=this.
log[r+s]?.removed??[];if(o.length===3){i.action||Object.assign(i,{action:"replace",before:u[0]});continue}let[,,c,l,f]=o,m=[...i.children].filter(([d])=>d<c||d>=
c+l),p=f.length-l;i.children=new Map(m.map(([d,h])=>[d<c?d:d+p,h]));for(let d of f.keys())i.children.set(c+d,{...e(),action:"insert"});for(let d of u)d!==void 0&&
i.removed.push(d)}return n}applyAll(e){return e.flatMap(n=>{let r=n[0],s=this.state[r],o="";for(let c of n[1])o+=Ee(s,c),s=Me(s,c);let i=this.apply(n);if(n.length===
3)return[{variable:r,path:o,action:"replace",before:s,after:n[2]}];let u=(c,l)=>j(s)?[o+ue(c[0]),c[1]]:[ne(s)?o:`${o}[${n[2]+l+1}]`,c];return[...i.map(u).map(([
c,l])=>({variable:r,path:c,action:"remove",before:l})),...n[4].map(u).map(([c,l])=>({variable:r,path:c,action:"insert",after:l}))]})}apply(e){let n=this.state,r=e[0];
for(let o of e[1]){let i=n[r];[n,r]=j(i)?[i.map[o]??[],1]:[J(i)??[],o]}let s=e.length===3?et(n,r,1,[te(e[2])]):et(J(n[r])??[],e[2],e[3],e[4].map(te));return this.
log.push(s),s.removed}undo(e){for(let{array:n,at:r,inserted:s,removed:o}of this.log.splice(e).reverse())et(n,r,s,o)}},$e=1e4;function et(t,e,n,r){let s=t.splice(
e,n,...r.slice(0,$e));for(let o=$e;o<r.length;o+=$e)t.splice(e+o,0,...r.slice(o,o+$e));return{array:t,at:e,inserted:r.length,removed:s}}var qn=/^\s*(?:mapping\s+macro|macro|procedure|archetype)\s+\w+|^\w+(?=(?:\([^()]*\))?\s*==)/,Ae=class{constructor(e){this.document=e;this.files=(e.sources??[]).
map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.
name.replace(/^.*[/\\]/,"")??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?void 0:this.document.labels?.[e.label]?.span)}caption(e){
let n=this.body(e),r=e.branches?.find(({text:s,span:o})=>s.startsWith("either")&&q(n,this.span(o)))?.span;if(r!==void 0)return this.comments.has(r)||this.comments.
set(r,this.openingComment(r)),this.comments.get(r)}endOfSection([e,n,,r]){let s=u=>/^\s*\w+:[+-]?(\s|$)/.test(u),o=this.lines(e),i=s(o[n-1]??"")?o.slice(n,r).findIndex(
s):-1;return i<0?r:n+i}definition([e,n]){let r=this.lines(e);for(let s=n;s>0;s-=1){let o=qn.exec(r[s-1]??"")?.[0].trim();if(o)return{line:s,heading:o}}}openingComment(e){
let[n,r]=this.span(e)??[0,0],s=this.lines(n),o=c=>/^\s*\\\*+\s*(.*)$/.exec(s[c-1]??"")?.[1],i=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(s[r-1]??"")?r+1:r;for(;o(
i-1)!==void 0;)i-=1;let u=[];for(let c=i;o(c)!==void 0;c+=1)u.push(o(c));return u.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function q(t,e){return!!t&&!!e&&t[0]===
e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var se=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Ae(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Ut(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Ut(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}cursor(){return new Re(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===
void 0?void 0:this.lanes[e]?.name}stepName(e){let n=e.label===void 0?void 0:this.document.labels?.[e.label]?.name,[r,s]=[e.text?.split(`
`,1)[0],`${this.laneName(e.lane)??""} `],o=r?.startsWith(s)?r.slice(s.length):r;return n??o??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.
messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){let{cycle:n}=this.outcome;return n!==void 0&&e>=Math.min(n+1,this.steps.length-
1)}cycleText(){let{cycle:e}=this.outcome,n=this.steps.length;return e===void 0?void 0:e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step\
 ${n} repeats`:`Steps ${e+2} to ${n} repeat`} forever: step ${n} returns to the state of step ${e+1}.`}};function Ut(t,e,n){for(let r of e){if(r===void 0)continue;
let s=t.get(r);s?s.at(-1)!==n&&s.push(n):t.set(r,[n])}}var Le="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function Te({columns:t,run:e},n){let r=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(r,n/Math.max(1,t.length))))}var ie=class{constructor(e,n,r,s){
this.view=e;this.first=n;this.end=r;this.laneWidth=s;this.width=e.columns.length*s,this.height=(r-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Kn=0;function a(t,e,n,r,s,o){e||(e={});var i,u,c=e;if("ref"in c)for(u in c={},e)u=="ref"?i=e[u]:c[u]=e[u];var l={type:t,props:c,key:n,ref:i,__k:null,__:null,__b:0,__e:null,
__c:null,constructor:void 0,__v:--Kn,__i:-1,__u:0,__source:s,__self:o};if(typeof t=="function"&&(i=t.defaultProps))for(u in i)c[u]===void 0&&(c[u]=i[u]);return k.
vnode&&k.vnode(l),l}var Jn=200;function Bt({frame:t,palette:e}){let{faults:n,steps:r}=t.view.run,s=n.filter(({start:o,end:i=r.length})=>t.overlaps(o,i));return a(R,{children:s.slice(
-Jn).map(o=>a(Zn,{fault:o,frame:t,palette:e}))})}function Zn({fault:t,frame:e,palette:n}){let{kind:r,text:s,start:o,end:i=e.view.run.steps.length}=t,c=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(_=>e.x(_)??[]),l=e.clamp(e.y(o)-46*.3),f=e.clamp(e.y(i)+46*.3)-l,m=r==="crash"?n.danger:n.warning,p=r==="partition"?e.laneWidth/
2:14,d=r==="partition"?c.flatMap(_=>[_-p,_+p]):[],h=d.filter(_=>_>0&&_<e.width&&d.indexOf(_)===d.lastIndexOf(_));return a("g",{class:`fault ${["crash","partitio\
n"].includes(r)?r:"other"}`,fill:m,children:[a("title",{children:E(s)}),c.map(_=>a("rect",{x:_-p,y:l,width:2*p,height:f,rx:r==="partition"?0:5,"fill-opacity":.16})),
h.map(_=>a("path",{d:`M${_} ${l}v${f}`,stroke:m,"stroke-width":2,"stroke-dasharray":"7 4"})),r==="crash"&&e.overlaps(o,o)&&c.map(_=>a(tt,{x:_,y:e.y(o),colour:m}))]})}
function tt({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var Yn=60,Qn=32,nt=8;function Gt(t){let{view:e}=t,n=[],r=new Set(t.steps.flatMap(o=>e.run.messagesAt(o).slice(0,Qn))),s=r.size+Yn;for(let o of e.run.messages){let{
sent:i,received:u=o.lost}=o;if(r.size>=s)break;i===void 0||u===void 0||!t.overlaps(i,u)||e.showsStep(i)&&e.showsStep(u)&&r.add(o)}for(let o of r){let i=er(t,o);
i&&n.push(i)}return n}function er(t,e){let{sent:n,received:r,lost:s}=e,o=r!==void 0?"received":s!==void 0?"lost":"pending",i=r??s,[u,c]=[n===void 0?void 0:t.x(e.
from),t.x(e.to)],l=t.laneWidth*.42,f=h=>h>t.width/2?-1:1;if(u===void 0||n===void 0){if(c===void 0||i===void 0)return;let h={x:c,y:t.y(i)},_={x:c+f(c)*l,y:h.y-46/
2};return{message:e,fate:o,from:_,to:Ce(_,h,nt)}}let m={x:u,y:t.y(n)};if(c===void 0||i===void 0||i===n){let h=c!==void 0&&c!==u;if(h&&o==="received")return{message:e,
fate:o,from:m,to:Ce(m,{x:c,y:m.y},2)};let _=h?c-Math.sign(c-u)*16:u+f(u)*l;return{message:e,fate:o,from:m,to:{x:_,y:m.y+46*.36}}}let p={x:c,y:t.y(i)};if(c!==u){
let h=Ce(m,p,o==="lost"?18:nt);return{message:e,fate:o,whole:[m,h],...tr(t,m,h)}}[m.y,p.y]=[t.clamp(m.y),t.clamp(p.y)];let d={x:c-f(c)*l*1.5,y:(m.y+p.y)/2};return{
message:e,fate:o,from:m,bend:d,to:Ce(d,p,nt)}}function Ce(t,e,n){let r=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*r,y:e.y-(e.y-t.y)*r}}function tr(t,e,n){
let r=s=>({x:e.x+(n.x-e.x)*(s-e.y)/(n.y-e.y),y:s});return e.y===n.y?{from:e,to:n}:{from:r(t.clamp(e.y)),to:r(t.clamp(n.y))}}var ot=10,st=11,Xt=6.7*ot/11,nr=3,rr=[.5,.62,.38,.74,.26],or=6;function zt(t,e){let n=new rt;for(let s of t.steps){let o=t.x(t.view.run.step(s).lane);o!==void 0&&
n.add({x:o,y:t.y(s),width:20,height:18})}for(let{to:s}of e)n.add({...s,width:16,height:10});let r=[];for(let s of e.toSorted((o,i)=>+(i.fate==="received")-+(o.fate===
"received"))){let o=sr(t,s).find(i=>n.isFree(i));o&&(n.add(o),r.push(o))}return r}function sr(t,e){let[n,r]=e.whole??[e.from,e.to],s=Math.abs(r.y-n.y)/46,i=(s<=
or?rr:[1-1.5/s,1-2.5/s,1.5/s,2.5/s]).map(f=>ir(n,e.bend,r,f)),u=Math.min(230,Math.max(Math.abs(r.x-n.x),t.laneWidth*.85)-26),c=ar(E(e.message.label),Math.floor(
u/Xt));return c.slice(0,s<.5?1:nr).map((f,m)=>c.slice(0,m+1)).reverse().flatMap(f=>{let m=Math.max(...f.map(_=>_.length))*Xt+6,p=f.length*st+2,d=_=>Math.max(m/2,
Math.min(t.width-m/2,_)),h={x:r.x+Math.sign(r.x-n.x)*(m/2+10),y:r.y};return[...i,...s<.5?[h]:[]].filter(({y:_})=>_>0&&_<t.height).map(({x:_,y:g})=>({arrow:e,lines:f,
x:d(_),y:g,width:m,height:p}))})}function ir(t,e,n,r){let s=(o,i)=>({x:o.x+(i.x-o.x)*r,y:o.y+(i.y-o.y)*r});return e?s(s(t,e),s(e,n)):s(t,n)}function ar(t,e){let n=[];
for(let r of t.split(" ").filter(Boolean)){let s=n.at(-1);s!==void 0&&s.length+r.length<e?n[n.length-1]=`${s} ${r}`:n.push(N(r,Math.max(e,16)))}return n}var rt=class{rows=new Map;add(e){
let n=Math.floor(e.y/46),r=this.rows.get(n)??[];this.rows.set(n,r),r.push(e)}isFree({x:e,y:n,width:r,height:s}){let o=i=>2*Math.abs(i.x-e)<i.width+r&&2*Math.abs(
i.y-n)<i.height+s;return[-1,0,1].every(i=>!this.rows.get(Math.floor(n/46)+i)?.some(o))}};function jt({frame:t,palette:e,selected:n}){let r=Gt(t),s=({message:i})=>n!==void 0&&[i.sent,i.received,i.lost].includes(n),o=({fate:i,message:u})=>i==="lost"?e.
danger:e.series(u.from);return a(R,{children:[r.map(i=>a(it,{arrow:i,colour:o(i),width:s(i)?2.6:1.3})),zt(t,r).map(({arrow:i,lines:u,x:c,y:l,width:f,height:m})=>a(
"g",{class:"label",transform:`translate(${c.toFixed(1)} ${(l-m/2).toFixed(1)})`,children:[a("rect",{x:(-f/2).toFixed(1),width:f.toFixed(1),height:m,rx:3,fill:e.
background,stroke:o(i),"stroke-opacity":.45}),u.map((p,d)=>a("text",{y:(d+1)*st-1.5,"font-size":ot,"text-anchor":"middle",fill:{received:e.text,lost:e.danger,pending:e.
muted}[i.fate],children:p}))]}))]})}var lr={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function it({
arrow:t,colour:e,width:n}){let{from:r,to:s,bend:o,fate:i,message:u}=t,c=o??r,l=Math.round(Math.atan2(s.y-c.y,s.x-c.x)*180/Math.PI),[f,m,p]=[r,c,s].map(({x:d,y:h})=>`${d.
toFixed(1)} ${h.toFixed(1)}`);return a("g",{class:`message ${i}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:E(u.label)}),a("path",{d:`M${f}${o?
`Q${m} `:"L"}${p}`,"stroke-dasharray":i==="received"?void 0:"4 4"}),a("path",{d:lr[i],transform:`translate(${p}) rotate(${i==="lost"?0:l})`,fill:i==="received"?
e:void 0,"stroke-width":i==="lost"?2.2:void 0})]})}function Pe({frame:t,palette:e,selected:n}){let{run:r,columns:s}=t.view,o=i=>{let{lane:u,kind:c}=r.step(i),[l,f]=[t.x(u),t.y(i)],m=r.faultsAt(i).some(_=>_.kind===
"crash"&&_.start===i);if(l===void 0||m)return null;let p=c==="failed"||c==="rejected",d=p?e.danger:c==="unchecked"?e.muted:e.series(u);return a("g",{stroke:d,"s\
troke-width":1.5,children:[a("circle",{cx:l,cy:f,r:p?9:i===n?7:5,fill:c!==void 0&&!p?e.background:d}),p&&a("path",{d:`M${l-4} ${f-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Le,"font-size":11,children:[s.map(i=>a("path",{d:`M${t.x(i)??0} 0v${t.height}`,stroke:e.series(i),"stroke-opa\
city":.35,"stroke-width":2})),a(Bt,{frame:t,palette:e}),a(jt,{frame:t,palette:e,selected:n}),t.steps.map(o)]})}function qt({run:t,palette:e}){let n=C(()=>{let{messages:s,faults:o}=t,i=(l,f)=>a(it,{arrow:{fate:l,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:f,
width:1.3}),u=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[s.some(({received:l})=>l!==void 0),i("received",e.text),"message, \
from send to receive"],[s.some(({received:l,lost:f})=>(l??f)===void 0),i("pending",e.text),"still in transit"],[s.some(({lost:l})=>l!==void 0),i("lost",e.danger),
"lost, never arrives"],[o.some(({kind:l})=>l==="crash"),a(tt,{x:20,y:12,colour:e.danger}),"crash"],[o.some(({kind:l})=>l!=="crash"),u,"partition or other fault"]].
filter(([l])=>l)},[t,e]),r=t.cycleText();return a("p",{class:"legend",children:[r&&a("span",{class:"cycle",children:["\u21BB ",r]}),n.map(([,s,o])=>a("span",{children:[
a("svg",{width:34,height:24,"aria-hidden":"true",children:s}),o]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var cr=8e6,Kt=6,at=34;function Jt(t,e,n){let[r,s]=M(0),[[o,i],u]=M([0,0]),c=e*46,l=Math.min(c,cr),f=c>l?(c-i)/(l-i):1;z(()=>{let _=t.current;if(!_)return;let g=()=>u(
[_.clientWidth,Math.max(46,_.clientHeight-at)]),b=()=>s(_.scrollTop),y=new ResizeObserver(g);return y.observe(_),_.addEventListener("scroll",b),g(),()=>{y.disconnect(),
_.removeEventListener("scroll",b)}},[t]),z(()=>{let _=t.current;if(!_||i===0)return;let[g,b]=[_.scrollTop*f,n*46],y=Math.min(b,Math.max(g,b+46-i)),x=Math.abs(y-
g)>92?b-i/2:y;y!==g&&(_.scrollTop=x/f),s(_.scrollTop)},[t,n,e,f,i]);let m=Math.max(0,Math.min(r,l-i)),p=m*f,d=Math.max(0,Math.floor(p/46)-Kt),h=Math.min(e,Math.
ceil((p+i)/46)+Kt);return{first:d,end:h,top:m-p+d*46,height:l,viewportWidth:o}}var Zt=12,Yt=48;function ur(t,{variable:e,path:n,action:r,before:s,after:o},i=Yt){let u=(t.variables[e]?.name??"")+n,[c,l]=[s,o].map(f=>f===void 0?void 0:H(f,i));
return r==="insert"?`${u} + ${l??""}`:r==="remove"?`${u} \u2212 ${c??""}`:c===void 0?`${u} = ${l??""}`:`${u}: ${c} \u2192 ${l??""}`}function lt(t,e){let n=({variable:r,
path:s,action:o,after:i})=>{let u=t.variables[r]?.name??"";return t.channels.has(u)?5:u==="pc"?4:o!=="replace"||typeof i=="object"?3:typeof i=="string"?0:s.includes(
".")?2:t.variables[r]?.lane===void 0?1.5:1};return e.toSorted((r,s)=>n(r)-n(s))}function ct(t,e,n){let r=lt(t,n).slice(0,Zt),s=r.map(l=>ur(t,l)),o=e.label===void 0?
e.text?.split(`
`).slice(1).join(" "):e.text;if(o&&s.unshift(E(N(o,300))),s.length===0)for(let[l,f,m]of e.accesses?.slice(0,Zt)??[])s.push(`${l} ${f}: ${H(m,Yt)}`);let i=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],u=E(N(t.stepName(e),300)),c=t.sources.caption(e)?.replace(/^(.{8,40}?)[:,] .{20,}/,"$1");return{process:t.
laneName(e.lane),name:u,caption:c,tags:i,effects:s,omitted:n.length-r.length}}var Ne=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){
let n=this.cache.get(e);if(n)return n;let{run:r}=this.view,s=this.cursor.edits(e).filter(({variable:c})=>this.view.showsVariable(c)),o=!this.view.filtersVariables&&
r.messagesAt(e).length>0,i=s.filter(({variable:c})=>!o||!r.channels.has(r.variables[c]?.name??"")),u=ct(r,r.step(e),i.length>0?i:s);u.caption=pr(r,e)??u.caption;
for(let{kind:c,start:l}of r.faultsAt(e)){let f=c==="other"?"fault":c;l===e&&!u.tags.includes(f)&&u.tags.push(f)}return e===r.finalStep&&["invariant","property",
"deadlock"].includes(r.outcome.kind)&&u.tags.push(r.outcome.kind==="deadlock"?"deadlock":"violation"),this.cache.set(e,u),u}};function pr(t,e){let[n,...r]=t.messagesAt(
e).filter(({received:i})=>i===e);if(!n)return;let s=/^[\w-]+(?= \w+=)/.exec(n.label)?.[0]??E(N(n.label,24)),o=t.laneName(n.from);return`receives ${s}${o?` from ${o}`:
""}${r.length>0?` and ${r.length} more`:""}`}function Fe({effects:t,omitted:e},n){let r=o=>{let i=t.length-o+e;return t.slice(0,o).join(", ")+(i>0?`, ${i} more`:
"")},s=t.length;for(;s>1&&r(s).length>n;)s-=1;return r(s)}function pe({process:t,name:e,caption:n,tags:r}){return[t,e+(n?`: ${n}`:""),...r.map(s=>`(${s})`)].filter(
Boolean).join(" ")}function He({summary:t,colour:e,room:n=1/0}){let{process:r,name:s,caption:o,tags:i,effects:u}=t;return a("span",{class:"step-text",children:[a("span",{class:"he\
adline",children:[i.map(c=>a(R,{children:[a("span",{class:"tag","data-tag":c,children:c})," "]})),a("b",{style:{color:e},children:r??s})," ",r!==void 0&&s," ",o&&
a("span",{class:"caption",children:o})]})," ",a("code",{class:"effects",title:u.join(`
`),children:Fe(t,n)})]})}function fr({name:t}){let e=/\([^()]{1,5}\)$/.exec(t)?.[0]??"";return a("div",{class:"lane-name",children:[a("span",{children:t.slice(0,t.length-e.length)}),e]})}
function Qt({view:t,summaries:e,step:n,matches:r,palette:s,select:o}){let{run:i,rows:u,columns:c}=t,l=G(null),{first:f,end:m,top:p,height:d,viewportWidth:h}=Jt(
l,u.length,Math.floor(t.row(n))),_=C(()=>new Set(r),[r]),g=new ie(t,f,m,Te(t,h*.48)),b=Math.max(h-g.width,Math.min(380,h*.6)),y=`${b+g.width}px`,x=60+7*String(i.
steps.length).length+(i.step(1).time===void 0?0:70),v=Math.floor((b-x)/6.7),w=i.lanes.length===0,$=g.x(i.step(n).lane);z(()=>{let S=l.current;if(!S||$===void 0)
return;let[W,F]=[$-g.laneWidth/2,$+g.laneWidth/2];S.scrollLeft=Math.min(W,Math.max(S.scrollLeft,F-(h-b)))},[$,h]);let I=S=>{let{lane:W,label:F,kind:D,time:P}=i.
step(S),V=s.series(w?F:W),Fn=["row",_.has(S)&&"match",i.repeats(S)&&"repeats",D==="unchecked"&&"unchecked"];return a("div",{id:`step-${S+1}`,role:"option","aria\
-selected":S===n,"aria-posinset":t.row(S)+1,"aria-setsize":u.length,class:Fn.filter(Boolean).join(" "),style:{height:`${46}px`},onClick:()=>o(S),children:a("div",
{class:"description",style:{width:`${b}px`},children:[a("span",{class:"number",style:{minWidth:`${String(i.steps.length).length+1}ch`},children:S+1})," ",w&&a("\
span",{class:"milestone",style:{color:V}}),a(He,{summary:e.of(S),colour:V,room:v}),P!==void 0&&a("span",{class:"time",children:[P.toFixed(3)," s"]})]})},S)};return a(
"section",{class:"diagram","aria-label":w?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:l,children:[a("div",{class:"heading",style:{width:y,
height:`${at}px`},children:[a("div",{class:"description",style:{width:`${b}px`},children:[w?"Actions":"Steps"," and what they change"]}),c.map(S=>a("div",{class:"\
lane",title:i.laneName(S),style:{width:`${g.laneWidth}px`,color:s.series(S)},children:[i.lanes[S]?.group&&a("small",{children:i.lanes[S].group}),a(fr,{name:i.laneName(
S)??""})]}))]}),a("div",{class:"content",style:{width:y,height:`${d}px`},children:a("div",{class:"window",style:{top:`${p}px`},children:[a("div",{id:"steps",role:"\
listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map(I)}),a("svg",{class:"lanes","aria\
-hidden":"true",width:g.width,height:g.height,style:{left:`${b}px`},children:a(Pe,{frame:g,palette:s,selected:n})})]})})]}),a(qt,{run:i,palette:s})]})}var fe=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0,ut=new Map,mr=0;fe&&window.addEventListener("message",({data:t})=>{ut.get(t?.id)?.(t?.reply),
ut.delete(t?.id)});async function en(t){let e=JSON.stringify(t);if(fe){let s=mr+=1;return fe.postMessage({type:"call",id:s,body:e}),new Promise(o=>ut.set(s,o))}
let r={"Content-Type":"application/json","X-Mpcal-Token":new URLSearchParams(location.search).get("token")??""};return(await fetch("/api",{method:"POST",headers:r,
body:e})).json()}function tn(t,e,n){if(fe){fe.postMessage({type:"save",name:t,text:n});return}let r=document.createElement("a");r.href=URL.createObjectURL(new Blob(
[n],{type:e})),r.download=t,r.click(),setTimeout(()=>URL.revokeObjectURL(r.href),6e4)}function Z(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return N(E(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,r=>`#${r.codePointAt(0)??0}\
;`)||"#32;"}function nn(t,e,[n,r]){let s=t.rows.slice(n,r),[o,...i]=(t.columns.length>0?dr:hr)(t,e,s);return`${[o,...i.map(u=>`    ${u}`)].join(`
`)}
`}function dr(t,e,n){let{run:r,columns:s}=t,o=l=>t.column(l)===void 0?void 0:`p${l??0}`,i=[...new Set([s[0],s.at(-1)])].map(o).join(","),u=["sequenceDiagram",...s.
map(l=>`participant p${l} as ${Z(r.laneName(l)??"")}`)],c=!1;for(let l of n){r.repeats(l)&&!c&&u.push("loop forever"),c=r.repeats(l);let[f,m]=[[],[]];for(let{label:h,
from:_,to:g,sent:b,received:y,lost:x}of r.messagesAt(l)){let[v,w]=[o(_),o(g)];if(!v||!w||(y===l&&f.push(`${v}->>${w}: ${Z(h)}`),y!==void 0||b!==l))continue;let[
$,I]=x===void 0?["--)","not received"]:["--x","lost"];m.push(`${v}${$}${w}: ${Z(h)} (${I})`)}let p={...e.of(l),process:void 0,caption:r.sources.caption(r.step(l))},
d=`Note over ${o(r.step(l).lane)??i}: ${l+1}. ${Z(pe(p))}`;u.push(...f,d,...m);for(let{text:h,start:_}of r.faultsAt(l))h!==r.step(l).text&&u.push(`Note over ${i}\
: ${_===l?"":"end of "}${Z(h)}`)}return c&&u.push("end"),n.includes(r.finalStep)&&u.push(`Note over ${i}: ${Z(r.outcome.summary)}`),u}function hr({run:t},e,n){let r=[
"flowchart TD"];for(let[i,u]of n.entries()){let c=e.of(u),l=[`${u+1}. ${pe(c)}`,...c.effects.slice(0,3)].map(Z).join("<br>");r.push(`s${u}["Step ${l}"]`),i>0&&r.
push(`s${n[i-1]??0} --> s${u}`)}let[s,o]=[n.find(i=>t.repeats(i)),n.at(-1)??0];return s!==void 0&&r.push(`s${o} -. forever .-> s${s}`),n.includes(t.finalStep)&&
r.push(`s${t.finalStep} --- outcome(["${Z(t.outcome.summary)}"])`),r}var oe=16,Ie=72;function rn(t,e,[n,r],s){let{run:o,columns:i}=t,u=new ie(t,n,r,Te(t,510)),c=oe+(String(o.steps.length).length+2)*6.7+12,l=i.length>0?480:760,f=Math.
round(c+l),m=o.cycleText(),[p,d]=[f+u.width+oe,Ie+u.height+oe+(m?20:0)],h=(x,v)=>N(E(x),Math.floor(v/6.7)),_=E(`${o.document.title}: ${o.outcome.summary}`),g=x=>{
let v=e.of(x),{lane:w,label:$}=o.step(x),I=u.y(x),S=s.series(o.lanes.length>0?w:$),W=o.repeats(x)?s.cycle:v.tags.length>0&&!v.tags.includes("unchecked")&&s.danger;
return a("g",{children:[W&&a("rect",{y:I-46/2,width:p,height:46,fill:W,"fill-opacity":.08}),a("text",{x:c-20,y:I+4,"text-anchor":"end",fill:s.muted,children:x+1}),
a("circle",{cx:c-10,cy:I,r:3,fill:S}),a("text",{x:c,y:I-4,fill:S,"font-weight":"bold",children:h(pe(v),l)}),a("text",{x:c,y:I+12,fill:s.text,children:h(Fe(v,l/6.7-
1),l)})]})},b=document.createElement("div");le(a("svg",{width:p,height:d,viewBox:`0 0 ${p} ${d}`,role:"img","font-family":Le,"font-size":11,children:[a("title",
{children:_}),a("rect",{width:p,height:d,rx:8,fill:s.background}),a("text",{x:oe,y:30,"font-size":15,"font-weight":"bold",fill:o.hasFailed?s.danger:s.text,children:h(
_,(p-2*oe)*11/15)}),i.map(x=>a("text",{x:f+(u.x(x)??0),y:Ie-10,"text-anchor":"middle","font-weight":"bold",fill:s.series(x),children:h(o.laneName(x)??"",u.laneWidth)})),
a("g",{transform:`translate(0 ${Ie})`,children:u.steps.map(g)}),a("svg",{x:f,y:Ie,width:u.width,height:u.height,children:a(Pe,{frame:u,palette:s})}),m&&a("text",
{x:oe,y:d-oe,fill:s.cycle,"font-weight":"bold",children:m})]}),b);let y=new XMLSerializer().serializeToString(b.firstChild??b);return le(null,b),`${y}
`}var _r=1e3,gr=400,br=5e4;function on({view:t,summaries:e,step:n,palette:r}){let[s,o]=M(""),{rows:i,run:u}=t,c=p=>{let d=Math.max(0,Math.min(Math.floor(t.row(n)-
p/2+.5),i.length-p));return[d,Math.min(i.length,d+p)]},l=([p,d],h,_,g)=>{let b=u.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
tn(`${b||"run"}.${h}`,_,g),o(d-p<i.length?`Exported steps ${(i[p]??0)+1} to ${(i[d-1]??0)+1}.`:"")},f=()=>{let p=c(_r);l(p,"svg","image/svg+xml",rn(t,e,p,r))},m=p=>{
let d=nn(t,e,c(p));d.length>br&&p>1?m(Math.floor(p*.7)):l(c(p),"mmd","text/plain",d)};return a(R,{children:[a("output",{"aria-label":"Export",class:"muted",children:s}),
a("button",{onClick:f,children:"Export SVG"}),a("button",{onClick:()=>m(gr),children:"Export Mermaid"})]})}function O({count:t,item:e,batch:n=50,pinned:r=[]}){let[s,o]=M(n),i=Array.from({length:Math.min(t,s)},(l,f)=>f),u=[...r].filter(l=>l>=s&&l<t).sort((l,f)=>l-f).slice(
0,n),c=t-i.length-u.length;return a(R,{children:[i.map(e),c>0&&a("li",{children:a("button",{class:"link",onClick:()=>o(s*3),children:[c.toLocaleString("en")," m\
ore\u2026"]})}),u.map(e)]})}function Y({title:t,heading:e="h3",isCollapsed:n,children:r}){let[s,o]=M(),i=s??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":i,onClick:()=>o(!i),children:t})}),i&&r]})}var yr="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",vr=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${yr.
replaceAll(" ","|")})\b`,"g"),wr=2e3;function Oe(t){let e=E(N(t,wr)),n=[],r=0;for(let{0:s,1:o,2:i,index:u}of e.matchAll(vr))n.push(e.slice(r,u),a("span",{class:o?
"comment":i?"string":"keyword",children:s})),r=u+s.length;return[...n,e.slice(r)]}var sn=25,xr=120,an=24;function De({sources:t,source:e,heading:n,ranges:r,markers:s}){let[o,i]=M([]),u=t.lines(e),c=new Set;for(let[v,w]of[...r,...o])for(let $=Math.
max(1,v);$<=Math.min(w,u.length,v+xr);$+=1)c.add($);let l=[...c].sort((v,w)=>v-w),f=v=>u[v-1]??"",m=l.flatMap(v=>/[^ ]/.exec(f(v))?.index??[]),[p,d]=[Math.min(...m),
Math.max(...m)],h=d-p>an?an/2/(d-p):1,_=v=>f(v).replace(/^ +/,({length:w})=>" ".repeat(Math.max(0,Math.round((w-p)*h)))),g=(v,w)=>a("button",{class:"link",onClick:()=>i(
[...o,v]),children:w}),[b=1,y=u.length]=[l[0],l.at(-1)],x=(v,w)=>{let $=s.filter(({span:P})=>P[0]===e&&P[1]<=v&&v<=P[3]),I=["culprit","taken","entered"].find(P=>$.
some(V=>V.kind===P))??"",S=s.flatMap(({span:P,note:V})=>P[0]===e&&V?.line===v?[V]:[]),W=new Map(S.map(P=>[P.title??P.text,P.text])),F=$.some(({span:P,isFocus:V})=>V&&
P[1]===v),D=v-(l[w-1]??v-1)-1;return a(R,{children:[D>0&&a("div",{class:"fold",children:g([v-D,v],`\u22EF ${D} ${D===1?"line":"lines"}`)}),a("div",{class:`code ${I}${F?
" focus":""}`,children:[a("span",{class:"number",children:v}),a("code",{children:[Oe(_(v)),[...W].map(([P,V])=>a("span",{class:V==="FALSE"?"note false":"note",title:N(
P,2e3),children:N(V,60)}))]})]})]})};return a("figure",{class:"excerpt",children:[a("figcaption",{children:[a("span",{children:[a("b",{children:n})," ",t.name(e),
":",b]}),b>1&&g([b-sn,b],"more above"),y<u.length&&g([y,y+sn],"more below")]}),l.map(x)]})}var pt=24,Sr=200;function ln({sources:t,step:e}){let n=kr(t,e),r=$r(t,t.body(e),n),s=u=>{let c=r[u];return c&&a("li",{children:a(De,{sources:t,markers:n,...c})},
`${c.source} ${c.ranges.join()}`)},o=r.flatMap(({hasFocus:u},c)=>u?[c]:[]),i=G(null);return z(()=>{let u=i.current;if(!u)return;u.scrollTop=0;let c=u.querySelector(
".focus"),{top:l,bottom:f,height:m}=u.getBoundingClientRect(),p=c?.getBoundingClientRect();if(!p||p.bottom<=f)return;let d=c?.closest(".excerpt")?.getBoundingClientRect().
top??-1/0;u.scrollTop=(p.bottom-d<=m?d:p.top-m/2)-l},[e]),a("ul",{class:"source",ref:i,children:a(O,{count:r.length,item:s,batch:8,pinned:o})})}function kr(t,e){
let n=(e.branches??[]).slice(0,Sr).flatMap(c=>{let l=t.span(c.span);return l?[{branch:c,span:l}]:[]}),r=n.map(({branch:c,span:l})=>{let f=Er(t,c,l);if(c.condition===
c.span)return{span:l,note:f,kind:"tested"};let m=p=>!p.branch.text.startsWith("with ")&&q(l,p.span)&&!q(p.span,l);return{span:l,note:f,kind:n.some(m)?"entered":
"taken"}}),s=t.span(e.span),o=e.kind==="failed"?"failed here":"blocked here";s&&r.push({span:s,kind:"culprit",note:{line:s[1],text:o}});let i=r.filter(({span:c,
kind:l},f)=>l!=="tested"&&!n[f]?.branch.text.startsWith("with ")&&!We(t.definition(c)??{})),u=s?r.at(-1):Mr(t,i)??r.find(({kind:c})=>c==="taken");return u&&(u.isFocus=
!0),r}function Mr(t,e){let n=[];for(let s of e){let[o,i,,u]=s.span,c=t.definition(s.span)?.heading.split(/\s+/).at(-1)??"",l=n.findLast(m=>q(m.arm.span,s.span)||
m.words.has(c)),f=new Set(t.lines(o).slice(i-1,u).join(" ").match(/\w+/g));n.push({arm:s,words:f,depth:l?l.depth+1:n.at(-1)?.depth??0})}let r=Math.max(...n.map(
({depth:s})=>s));return n.find(({depth:s})=>s===r)?.arm}function Er(t,{text:e,condition:n},r){let s=t.span(n);if(s)return{line:s[3],text:e.slice(e.lastIndexOf("\
 ")+1),title:e};let o=cn(t,r);return{line:e.startsWith("either")&&/\b(either|or)\s*\{?\s*$/.test(t.lines(r[0])[o-1]??"")?o:r[1],text:e}}function cn(t,[e,n]){let r=n-
1;for(;/^\s*\\\*/.test(t.lines(e)[r-1]??"");)r-=1;return r}function $r(t,e,n){let r=new Map;if(e){let s=e[3]-e[1]>=pt&&n.some(({span:o})=>q(e,o));r.set("body",{
source:e[0],ranges:[[e[1],s?e[1]+1:t.endOfSection(e)]]})}for(let s of n){let{span:o,note:i,isFocus:u}=s,c=q(e,o),l=c?void 0:t.definition(o),f=c?"body":`${o[0]} ${l?.
line??o[1]}`,m=r.get(f)??{source:o[0],heading:l?.heading,ranges:[]};if(r.set(f,m),m.hasFocus||=u,m.ranges.push(Rr(t,s)),i&&m.ranges.push([i.line,i.line]),l&&!We(
m)){let p=o[3]-l.line<pt;m.ranges.push([l.line,p?o[3]:l.line])}}return[...r.values()].sort((s,o)=>Number(We(s))-Number(We(o)))}function We({heading:t}){return t?.
startsWith("mapping")??!1}function Rr(t,{span:e,kind:n}){let[,r,,s]=e;return[cn(t,e),n==="entered"&&s-r>=pt?r:s]}var un=44,ft=160;function U({name:t,value:e,marks:n,isOpen:r}){let[s,o]=M(),i=e===void 0?"unknown":H(e,ft),u=J(e)?.length,c=!!n&&n.children.size+n.removed.length>
0,l=c||(u===void 0?i.length>=ft:i.length>un),f=l&&(s??(c||!!r)),m=n?.action?"ins":"span",p=a(R,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a(R,{children:[a("del",{children:H(n.before,un)})," \u2192"," "]}),f?a("span",{class:"muted",children:Lr(e)}):a(m,{class:"value",children:i})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[l?a("button",{class:"disclosure line","aria-expanded":f,onClick:()=>o(!f),children:p}):a("div",{class:"line",
children:p}),f&&e!==void 0&&(u===void 0?a("pre",{children:H(e)}):a(Ar,{value:e,marks:n}))]})}function Ar({value:t,marks:e}){let n=s=>{let o=ne(t)?"":Ee(t,s).replace(
/^\./,"");return a(U,{name:o,value:Me(t,s),marks:e?.children.get(s)},o||s)},r=s=>{let o=e?.removed[s]??"",[i,u]=j(t)?o:[void 0,o];return a("li",{class:"remove",
children:a("div",{class:"line",children:[i!==void 0&&a("span",{class:"name",children:ue(i).replace(/^\./,"")})," \u2212"," ",a("del",{children:H(u,ft)})]})})};return a(
"ul",{children:[a(O,{count:e?.removed.length??0,item:r}),a(O,{count:J(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function Lr(t){let e=J(t)?.length;if(e===
void 0)return"";let[n,r]=j(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[ne(t)?"set":"sequence","element"];return e===0?`empty ${n}`:
`${n} with ${e.toLocaleString("en")} ${r}${e===1?"":"s"}`}function pn({view:t,cursor:e,actor:n}){let{run:r}=t,s=C(()=>{let l=new Map([void 0,...t.lanes].map(m=>[m,[]]));for(let[m,{lane:p}]of r.variables.entries())t.showsVariable(
m)&&l.get(p)?.push(m);return[...l].filter(([,m])=>m.length>0).sort(([m],[p])=>+(p===n)-+(m===n))},[r,t,n]),o=e.marks().children,i=l=>a(U,{name:r.variables[l]?.name??
"",value:e.state[l],marks:o.get(l)},l),u=l=>{let[f,m=[]]=s[l]??[];if(r.lanes.length===0)return m.map(i);let p=f===void 0||m.length<=6||m.some(d=>o.has(d));return a(
Tr,{name:r.laneName(f)??"Global variables",isOpen:p,children:m.map(i)},f??-1)},c=s.flatMap(([,l],f)=>l.some(m=>o.has(m))?[f]:[]);return a("ul",{class:"tree",children:a(
O,{count:s.length,item:u,pinned:c})})}function Tr({name:t,isOpen:e,children:n}){let[r,s]=M(),o=r??e;return a("li",{children:[a("button",{class:"disclosure line \
group","aria-expanded":o,onClick:()=>s(!o),children:t}),o&&a("ul",{children:n})]})}function fn({run:t,step:e,select:n}){let r=(u,c)=>a("button",{class:"link",onClick:()=>n(c),children:[u," in step ",c+1]}),s=({sent:u,received:c,lost:l})=>u!==e?
u===void 0?"sender unknown":r("sent",u):c!==void 0?r("received",c):l===void 0?"still in transit":l!==e?r("lost",l):["trace","simulation"].includes(t.document.origin)?
"never arrives: a later message to the same recipient got through, but this one did not":"never arrives: the network lost it, or had no room for it",o=t.messagesAt(
e),i=u=>{let c=o[u];if(!c)return null;let l=c.sent===e,f=t.laneName(l?c.to:c.from);return a("li",{children:[l?"Sends":c.received===e?"Receives":"Loses"," ",a("c\
ode",{children:E(c.label)}),f!==void 0&&` ${l?"to":"from"} ${f}`," (",s(c),")",c.value!==void 0&&a("ul",{class:"tree",children:a(U,{name:c.channel??"",value:c.value})})]})};
return a("ul",{class:"traffic",children:a(O,{count:o.length,item:i})})}var Cr=60,mn=4;function Ve({run:t}){let{sources:e,outcome:n}=t,{summary:r,details:s=[],explanation:o=[]}=n,i=t.cycleText(),u=e.span(o.findLast(({span:p})=>p!==void 0)?.
span),c=n.span===t.step(t.finalStep).span?u:e.span(n.span)??u,l=r.length>Cr;if(s.length+o.length===0&&!i&&!c&&!l)return null;let f=u?[{span:u,kind:"culprit"}]:[],
m=c?.[1]??0;for(;c&&/^\s*\\\*|==\s*$/.test(e.lines(c[0])[m-2]??"");)m-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(Y,{heading:"\
h2",title:t.hasFailed?"What went wrong":"Details",children:[l&&a("p",{children:a("b",{children:r})}),i&&a("p",{children:i}),c&&a(De,{sources:e,source:c[0],ranges:Pr(
m,c,u),markers:f}),a(Nr,{path:o}),s.map(p=>a("pre",{children:E(p)}))]})})}function Pr(t,e,n){let r=([,o,,i])=>[o,Math.min(i,o+mn-1)],s=e[3]-e[1]>=mn;return[[t,e[1]],
r(s&&n&&q(e,n)?n:e)]}function Nr({path:t}){let[e,n]=M(!1),r=t.at(-1);if(!r)return null;let s=new Map(t.flatMap(({bindings:i=[]})=>i)),o=e?t:[{...r,bindings:[...s]}];
return a(R,{children:[a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:o.map(({text:i,holds:u,bindings:c=[]})=>a("li",{children:[
a("code",{children:Oe(i)})," ",a("span",{class:"truth",children:["is ",u?"TRUE":"FALSE"]}),a("ul",{class:"tree",children:c.map(([l,f])=>a(U,{name:`${l} =`,value:f}))})]}))}),
t.length>1&&a("button",{class:"link","aria-expanded":e,onClick:()=>n(!e),children:e?"Show only the false part":"Show how the invariant leads to this"})]})}var dn=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function hn({view:t,step:e,select:n}){let{run:r}=t,s=C(()=>r.cursor(),[r]),o=lt(r,s.edits(e)).filter(({variable:h})=>t.showsVariable(h)),
i=r.step(e),{accesses:u=[],kind:c=""}=i,l=r.sources.caption(i),f=i.label===void 0&&!i.text?.includes(`
`)?void 0:i.text,m=r.faults.filter(({start:h,end:_=1/0})=>h<=e&&e<=_),p=!!r.sources.body(i)||i.span!==void 0||!!i.branches?.length,d=h=>{let[_,g,b]=u[h]??[];return a(
U,{name:`${_??""} ${g??""}`,value:b})};return a("aside",{class:"inspector","aria-label":"Selected step",children:[a("div",{class:"details",tabIndex:0,children:[
e===r.finalStep&&a(Ve,{run:r}),a("h2",{children:["Step ",e+1,": ",r.laneName(i.lane)," ",a("code",{children:E(r.stepName(i))})]}),l&&a("p",{class:"caption",children:[
l,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),dn.has(c)&&a("p",{class:c==="unchecked"?"muted":"problem",
children:dn.get(c)}),f&&a("pre",{class:"reason",children:E(f)}),m.slice(-10).map(h=>a("p",{class:"fault",children:[E(h.text),h.start<e&&` (since step ${h.start+
1})`]})),r.messagesAt(e).length>0&&a(Y,{title:"Messages",children:a(fn,{run:r,step:e,select:n})}),o.length>0&&a(Y,{title:"Changes",children:a("ul",{class:"tree",
children:a(O,{count:o.length,item:h=>o[h]&&a(Fr,{run:r,edit:o[h]}),batch:12})})}),u.length>0&&a(Y,{title:"Reads and writes",isCollapsed:o.length>0,children:a("u\
l",{class:"tree",children:a(O,{count:u.length,item:d})})}),r.variables.length>0&&a(Y,{title:"State",children:a(pn,{view:t,cursor:s,actor:i.lane})})]}),p&&a(Y,{title:"\
Source",children:a(ln,{sources:r.sources,step:i})})]})}function Fr({run:t,edit:{variable:e,path:n,action:r,before:s,after:o}}){let i=(t.variables[e]?.name??"")+
n;if(r==="remove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[i," \u2212"]})," ",a("del",{children:H(
s??"",160)})]})});let u={action:r,before:s,children:new Map,removed:[]};return a(U,{name:r==="insert"?`${i} +`:i,value:o,marks:u})}function _n({session:t,step:e}){let[n,r]=M(""),[s,o]=M();return B(()=>{let i=!0;return o(void 0),n&&t.evaluate(e,n).then(u=>{i&&o(u)}),()=>i=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:i,currentTarget:u})=>{i==="Enter"&&r(u.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:s&&("erro\
r"in s?a("pre",{class:"problem",children:s.error}):a("ul",{class:"tree",children:a(U,{name:`${n} =`,value:s.value,isOpen:!0})}))})]})}function gn({run:t,step:e,session:n,palette:r}){let{choices:s=[],moreChoices:o,diagnostics:i,notice:u}=n.live,c=C(()=>t.cursor(),[t]),l=t.steps.length-1,f=m=>{let p=s[m]??
{},d=c.preview(l,p.changes??[],h=>ct(t,p,h));return l<0&&(d.name=`Initial state ${m+1}`),d.caption??=p.branches?.map(({text:h})=>h).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(m),children:a(He,{summary:d,colour:r.series(p.lane??p.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:l<0?"Pick an initial state":`Pick step ${l+2}`}),e<l&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:l<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
i&&a("pre",{class:"problem",children:i}),u&&a("p",{class:"muted",children:u})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(O,{count:s.length,
item:f})}),s.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!o&&a("p",{class:"muted",children:[o.toLocaleString("en")," more are enabled, bu\
t not listed."]}),l>=0&&a(_n,{session:n,step:e})]})}var Hr=500,yn="The server does not answer. Is `mpcal-build explore` still running?";async function bn(t){return await en(t).catch(()=>{})??{error:yn}}function vn(t,e){
let n=location.protocol==="file:"?void 0:t.document.live,[r,s]=M(),o=G(n?.revision),i=async(c,l)=>{let f=await bn({...c,revision:l});l===o.current&&("error"in f?
s(f.error):"unchanged"in f?s(m=>m===yn?void 0:m):(o.current=f.live?.revision,s(void 0),e(new se(f))))};if(B(()=>{if(!n)return;let c=!1,l=setInterval(()=>{c||(c=
!0,i({op:"poll"},o.current).finally(()=>c=!1))},Hr);return()=>clearInterval(l)},[]),!n)return;let u=c=>{i({op:"back",step:c},n.revision)};return{live:n,problem:r,
take:c=>{i({op:"take",choice:c},n.revision)},back:u,undo:()=>{let c=t.steps.filter(({kind:l})=>l!=="failed").length;c>0&&u(c-2)},evaluate:(c,l)=>bn({op:"evaluat\
e",step:c,expression:l})}}function wn(t,e){return new Set(t.filter(n=>e.some(r=>r.name===n)))}var Ir=6;function Or({lanes:t,steps:e,messages:n,faults:r}){if(t.length<=Ir||e.length<=1)return()=>!0;
let s=new Set(r.flatMap(o=>o.lanes??[]));for(let{lane:o}of e)s.add(o);for(let{to:o}of n)s.add(o);return o=>s.has(o)}var Ue=class{constructor(e,n){this.run=e;let r=wn(
n.processes,e.lanes);this.variableNames=wn(n.variables,e.variables);let s=Or(e);this.columns=e.lanes.flatMap(({name:o},i)=>(r.size>0?r.has(o):s(i))?[i]:[]),this.
lanes=r.size>0?this.columns:[...e.lanes.keys()],this.columnOfLane=new Map(this.columns.map((o,i)=>[o,i])),this.rowOfStep=new Float64Array(e.steps.length);for(let[
o,{lane:i,changes:u}]of e.steps.entries()){let c=i===void 0||this.columnOfLane.has(i),l=this.variableNames.size===0||u?.some(([m])=>this.showsVariable(m)),f=o===
0||o===e.finalStep&&e.hasFailed||c&&l;this.rowOfStep[o]=f?this.rows.push(o)-1:this.rows.length-.5}}run;rows=[];columns;lanes;columnOfLane;rowOfStep;variableNames;get filtersVariables(){
return this.variableNames.size>0}row(e){return this.rowOfStep[e]??this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.
isInteger(this.row(e))}showsVariable(e){return!this.filtersVariables||this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let r=(n>0?Math.floor:Math.
ceil)(this.row(e))+n;return this.rows[Math.max(0,Math.min(this.rows.length-1,r))]??e}};var xn=new WeakMap;function Dr(t){let e=t.cursor();return t.steps.map((n,r)=>{let s=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:o}of n.branches??[])s.push(o);for(let{variable:o,path:i,before:u,after:c}of e.edits(r))s.push(`${t.variables[o]?.name??""}${i}:`,H(c??u??""));for(let[,o,i]of n.
accesses??[])s.push(o,H(i));for(let{label:o,value:i,lost:u}of t.messagesAt(r))s.push(o,i===void 0?"":H(i),u===r?"lost":"");for(let{kind:o,text:i}of t.faultsAt(r))
s.push(o,i);return s.join(" ").toLowerCase()})}function Sn(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let r=xn.get(t.run)??
Dr(t.run);return xn.set(t.run,r),t.rows.filter(s=>n.every(o=>r[s]?.includes(o)))}function me(t,e,n){return n>0?t.find(r=>r>e)??t[0]:t.findLast(r=>r<e)??t.at(-1)}function kn({run:t,select:e,children:n}){let{title:r,origin:s,facts:o=[]}=t.document,{summary:i,kind:u}=t.outcome;return a("header",{class:t.hasFailed?"failed":
u,children:[a("div",{class:"verdict",children:[a("h1",{title:i,children:[a("span",{class:"title",children:[r,":"]})," ",i]}),t.hasFailed&&t.steps.length>0&&a("b\
utton",{class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",s],...o].map(([c,l])=>a("div",{children:[
a("dt",{children:c})," ",a("dd",{children:l})]}))})]}),a("div",{class:"actions",children:n})]})}var Wr=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function Mn({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:r})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(s=>a("kbd",{children:Wr.get(s)??s}))}),a("td",{children:r})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var Vr=/^(Arrow|Page|Home$|End$)/;function En(t){z(()=>{let e=n=>{let r=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||r.
closest("input:not([type=checkbox]), dialog")||Vr.test(n.key)&&r.closest(".inspector, .live, .menu"))return;let s=t.find(({keys:o})=>o.includes(n.key));s&&(n.preventDefault(),
s.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function $n(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function Ur({step:t,processes:e,variables:n,query:r}){let s=new URLSearchParams;t!==void 0&&s.set(
"step",String(t+1));for(let i of e)s.append("process",i);for(let i of n)s.append("variable",i);r&&s.set("search",r);let o=new URL(location.href);o.hash=s.toString();
try{history.replaceState(null,"",o)}catch{}}var Br=100;function Rn(){let[t,e]=M($n);return B(()=>{let n=()=>e($n());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),B(()=>{let n=location.hash,r=setTimeout(()=>{location.hash===n&&Ur(t)},Br);return()=>clearTimeout(r)},[t]),[t,n=>e(r=>({...r,...n}))]}var Be=15;function An(t,e,n,r){let{run:s,rows:o}=t,i=l=>s.step(l).lane===s.step(e).lane,u=s.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Be} steps forward`,()=>t.move(e,Be)],[["PageUp"],`${Be} steps back`,()=>t.move(e,-Be)],[["Ho\
me"],"First step",()=>o[0]],[["End"],"Last step",()=>o.at(-1)],[["J"],"Next step of the same process",()=>o.find(l=>l>e&&i(l))],[["K"],"Previous step of the sam\
e process",()=>o.findLast(l=>l<e&&i(l))],[["ArrowLeft"],"The step that sent the received message",()=>u.find(({received:l})=>l===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>u.find(({sent:l,received:f})=>l===e&&f!==void 0)?.received],[["f"],"The failure",()=>s.finalStep],[["n"],"Next match",()=>me(
n,e,1)],[["N"],"Previous match",()=>me(n,e,-1)]].map(([l,f,m])=>({keys:l,description:f,action:()=>r(m()??e)}))}var Ln=8,mt=matchMedia("(prefers-color-scheme: dark)");function Tn(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):mt.matches}function Gr(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=o=>e.getPropertyValue(`--${o}`).trim(),r=Array.from({
length:Ln},(o,i)=>n(`series-${i}`)),s=n("muted");return{background:n("background"),text:n("text"),muted:s,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:o=>o===void 0?s:r[o%Ln]??s}}function Cn(){let[t,e]=M(Tn);return B(()=>{let n=()=>e(Tn()),r=new MutationObserver(n);return r.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),mt.addEventListener("change",n),()=>{r.disconnect(),mt.removeEventListener("change",n)}},[]),{palette:C(
()=>Gr(t),[t]),isDark:t,toggle:()=>e(!t)}}function dt({title:t,hint:e,names:n,chosen:r,choose:s}){let o=G(null);B(()=>{let c=({target:l})=>{o.current&&!o.current.contains(l)&&(o.current.open=!1)};return addEventListener(
"pointerdown",c),()=>removeEventListener("pointerdown",c)},[]);let i=({key:c})=>{c!=="Escape"||!o.current||(o.current.open=!1,o.current.querySelector("summary")?.
focus())},u=c=>s(r.includes(c)?r.filter(l=>l!==c):[...r,c]);return n.length===0?null:a("details",{class:"menu",ref:o,onKeyDown:i,children:[a("summary",{class:r.
length>0?"active":"",children:[t,": ",r.length>0?`${r.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(c=>a("label",{children:[a("input",{type:"checkbox",checked:r.includes(c),onChange:()=>u(c)})," ",c]}))]})]})}function Pn({view:t,step:e,selection:n,matches:r,searchBox:s,update:o}){let{run:i}=t,u=C(()=>[...new Set(i.variables.map(({name:d})=>d))].sort(),[i]),c=n.processes.
length+n.variables.length>0,l=r.indexOf(e)+1,f=`${r.length.toLocaleString("en")} ${r.length===1?"match":"matches"}`,m=d=>{d.key==="Enter"&&o({step:me(r,e,d.shiftKey?
-1:1)??e}),(d.key==="Enter"||d.key==="Escape")&&d.preventDefault(),d.key==="Escape"&&document.getElementById("steps")?.focus()},p=d=>{Number.isInteger(d)&&o({step:Math.
max(1,Math.min(i.steps.length,d))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>o(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>o({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:i.steps.length,value:e+1,onChange:({currentTarget:d})=>p(d.valueAsNumber)},i.steps.length)," ","of ",i.steps.length.toLocaleString(
"en")]}),a(dt,{title:"Processes",hint:"Show only the steps of:",names:i.lanes.map(({name:d})=>d),chosen:n.processes,choose:d=>o({processes:d})}),a(dt,{title:"Va\
riables",hint:"Show only the steps that change:",names:u,chosen:n.variables,choose:d=>o({variables:d})}),c&&a("button",{onClick:()=>o({processes:[],variables:[]}),
children:["Clear filters (",(i.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:s,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:d})=>o({query:d.value}),onKeyDown:m}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(l>0?`${l.toLocaleString("en")} of ${f}`:f)})]})}function Nn({initial:t}){let[e,n]=M(t),[r,s]=Rn(),{processes:o,variables:i,query:u}=r,{palette:c,isDark:l,toggle:f}=Cn(),m=C(()=>new Ue(e,{processes:o,variables:i}),
[e,o,i]),p=C(()=>new Ne(m),[m]),d=C(()=>Sn(m,u),[m,u]),h=Math.min(r.step??e.finalStep,e.steps.length-1),_=$=>s({step:$}),g=vn(e,$=>{n($),s({step:void 0})}),b=G(
null),y=G(null),x=()=>y.current?.showModal(),v=[...An(m,h,d,_),{keys:["/"],description:"Search",action:()=>b.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:f},{keys:["?"],description:"This list",action:x}];En(v);let w=e.steps.length>
0;return a(R,{children:[a(kn,{run:e,select:_,children:[w&&a(on,{view:m,summaries:p,step:h,palette:c}),a("button",{onClick:f,children:l?"Light theme":"Dark theme"}),
w&&a("button",{onClick:x,children:"Keys"})]}),w&&a(Pn,{view:m,step:h,selection:r,matches:d,searchBox:b,update:s}),a("main",{children:[(w||g)&&a("div",{class:"ru\
n",children:[w&&a(Qt,{view:m,summaries:p,step:h,matches:d,palette:c,select:_}),g&&a(gn,{run:e,step:h,session:g,palette:c})]}),w&&a(hn,{view:m,step:h,select:_}),
!w&&!g&&a("div",{class:"details",children:[a(Ve,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(Mn,{dialog:y,shortcuts:v})]})}function Xr(){let t=C(()=>new se(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(Nn,{initial:t})}function zr(){let[t]=Dt();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(Xr,{})}le(a(zr,{}),document.getElementById(
"app")??document.body);})();
